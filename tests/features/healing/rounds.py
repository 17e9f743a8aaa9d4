"""The pure parts of healing joined, for playing rounds of 5 s."""

from dataclasses import replace

from vgd_kernel.features.healing.analysis import Analysis
from vgd_kernel.features.healing.losses import Facts, assessed
from vgd_kernel.features.healing.outlook import Outlook, add_predictions
from vgd_kernel.features.healing.readings import (
    FlowReading,
    LastFailure,
    NodeReading,
    Observation,
    ReplicaReading,
    TabReading,
    WorkerReading,
)
from vgd_kernel.features.healing.settings import HealingSettings
from vgd_kernel.features.healing.state_machine import CarryOut, Changed, Finished, Healer, Round


def flow(name="plant", failing=0.0, *, messages=100, revision=1, copy=None, cause="node", **fields):
    """A flow of one copy with the node "parse", which fails on a share of its messages."""
    last = LastFailure(0.0, 5 / messages, cause) if failing else None
    nodes = {"n": NodeReading("parse", messages, failing * messages, "ValueError: x", last)}
    usual = {"worker": "a", "nodes": nodes, "fullness": 0.0, "tabs": [TabReading("t", "Main", 100)]}
    return FlowReading(name, revision, [ReplicaReading(name, **usual | (copy or {}))], **fields)


class Loop:
    """Carries out every action at once, and notes it."""

    def __init__(self, **settings):
        self.analysis = Analysis()
        self.healer = Healer(HealingSettings(**settings))
        self.workers = {name: WorkerReading(name, 0.1, is_own=True) for name in "abc"}
        self.outlook = Outlook()
        self.time = 1_800_000_000.0
        self.facts = Facts()
        self.done, self.log = [], []

    def play(self, rounds, *flows):
        """Play the same readings so often; return the remedies that were carried out."""
        before = len(self.done)
        for _ in range(rounds):
            self.time += 5
            seen = Observation({each.name: each for each in flows}, self.workers)
            findings = self.analysis.analyze(seen, 5.0)
            add_predictions(findings, self.outlook, seen)
            for key, failure in findings.failures.items():
                findings.failures[key] = replace(failure, time=self.time)
            for key, symptom in findings.symptoms.items():
                steps = tuple(assessed(step, self.facts) for step in symptom.steps)
                findings.symptoms[key] = replace(symptom, steps=steps)
            self.report(Round(findings, self.time, 5.0))
        return [action.step.remedy for action in self.done[before:]]

    def report(self, event):
        for effect in self.healer.handle(event):
            if isinstance(effect, CarryOut):
                self.done.append(effect.action)
                self.report(Finished(effect.action.id, self.time))
            elif isinstance(effect, Changed) and effect.note:
                self.log.append(effect.note)

    @property
    def incident(self):
        return list(self.healer.incidents.values())[-1]

    def states(self):
        return {
            action.step.remedy: action.outcome or action.state for action in self.incident.actions
        }


def working(*names, **settings):
    """A loop that has seen flows work."""
    loop = Loop(**settings)
    loop.play(8, *map(flow, names or ("plant",)))
    return loop
