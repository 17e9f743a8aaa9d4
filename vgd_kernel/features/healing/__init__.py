"""Self-healing: a control loop that detects problems in deployments and applies remedies.

The loop runs on each snapshot of the metrics: monitor, analyze, plan, execute. A *symptom* is
recorded as an *incident*, and *actions* apply *remedies* to it. The stored incidents are the loop's
knowledge of what has helped. Remedies can open the circuit breaker that all outgoing calls share
(`toolkit.runtime.circuits`).

- `service`: drives the loop. `incidents`: its data. `store`: its tables.
- Monitor: `monitor` collects the `readings` of a round.
- Analyze: `analysis`, `error_rates` and `causes` find symptoms; `outlook` adds those that
  `forecasts` predict.
- Plan: `state_machine` decides what to do and whether it helped (pure), `steps` makes remedies
  concrete, and `guards` limits what happens without approval. `losses` declares what each remedy
  destroys, from the facts that `assessment` gathers; a step with a loss is only proposed.
- Execute: `remedies` applies and undoes them. `reporter` reports incidents to logs and alerts.
- Inside a run on a worker: `questions` answers the loop and applies remedies, `inventory` lists the
  run's data, and `failures` holds failed messages until `dead_letters` has stored them.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "deployments", "monitoring"),
    routes=("/healing", "/deployments/{name}/set-aside"),
    questions=("heal.",),
    watches_replicas=True,
)
