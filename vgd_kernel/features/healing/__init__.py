"""Healing: a loop that finds out what is wrong with deployments, and treats it.

The loop runs on each snapshot of the metrics: monitor, analyze, plan, execute. A *symptom* is
recorded as an *incident*, and *actions* apply *remedies* to it. The stored incidents are the loop's
knowledge of what has helped. Remedies can open the circuit breaker that all outgoing calls share
(`model.circuits`).

- `service`: drives the loop. `incidents`: its data. `store`: its tables.
- Monitor: `monitor` makes the `readings` of a round.
- Analyze: `analysis`, `error_rates` and `causes` find symptoms; `predicting` adds those that
  `forecasts` and `capacity` see coming.
- Plan: `machine` decides (pure), `steps` makes remedies concrete, and `guards` limits what happens
  without a person. `by_hand` finds the step that a person asks for. `losses` declares what each
  remedy destroys, from the facts that `assessing` gathers; a step with a loss is only proposed.
  `outcomes` decides whether a remedy helped.
- Execute: `remedies` applies and undoes them. `telling` reports incidents to logs and alerts.
- Inside a run on a worker: `questions` answers the loop and applies remedies, `inventory` lists
  the run's data, and `failures` holds failed messages until `quarantine` has stored them.
  `leftovers` reads those of replicas that no longer run.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("audit", "deployments", "monitoring"))
