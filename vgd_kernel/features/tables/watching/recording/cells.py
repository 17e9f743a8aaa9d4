"""Replaces the steps of a cell that runs again."""

from vgd_kernel.features.tables.watching.steps import Recording, Step, counterpart


def retire(recording: Recording, cell: str) -> list[Step]:
    """Mark a cell's steps as replaced and those that it has led to as stale; return the former."""
    retired = recording.cells.get(cell, [])
    for step in retired:
        step.is_replaced = True
        step.previous = None
    variables = recording.local_variables.items()
    recording.local_variables = {key: step for key, step in variables if not step.is_replaced}
    in_its_functions = [step for step in recording.steps if step.place.cell == cell]
    for step in _with_readers([*retired, *in_its_functions], recording.steps):
        step.is_stale = step.is_stale or not step.is_replaced
    return retired


def _with_readers(changed: list[Step], steps: list[Step]) -> set[Step]:
    """Return some steps and all that were made from them, also by way of replaced ones."""
    readers: dict[Step, list[Step]] = {}
    waiting, visited = list(steps) if changed else [], set(steps)
    while waiting:
        step = waiting.pop()
        for source in step.inputs:
            readers.setdefault(source, []).append(step)
            if source not in visited:
                visited.add(source)
                waiting.append(source)
    reached, waiting = set(changed), list(changed)
    while waiting:
        new = set(readers.get(waiting.pop(), ())) - reached
        reached |= new
        waiting += new
    return reached


def forget(recording: Recording, cell: str) -> None:
    """Remove the steps of a cell that has been deleted."""
    retire(recording, cell)
    for table in (recording.cells, recording.sources, recording.cell_names, recording.cell_files):
        table.pop(cell, None)


def link_previous(steps: list[Step], retired: list[Step]) -> None:
    """Give each step the table that it had in the previous run of its cell."""
    turns = {(step.code, step.variable, step.turn): step for step in retired}
    for step in steps:
        key = step.code, step.variable, step.turn
        if (earlier := turns.get(key) if step.turn else counterpart(step, retired)) is not None:
            step.previous = earlier.snapshot
