"""The parts of an xlsx file that `sheets` edits when it changes an existing workbook.

`package` has the archive and its styles, and `notes` what earlier writes have left in its comment.
All other modules read through `worksheet` (cells), `formulas` (of cells, rules, names, charts and
pivot tables) and `references` (within a formula).

Filling a template is like inserting rows below its sample rows, which `samples` finds. An `extent`
says where each cell goes. `templates` moves the cells, `areas` their rules, charts and comments,
and `ranges` derives every formula from the template's. So a result never depends on the size of an
earlier table.

`stale_results` removes the results that a change has outdated. `own_sheets` refuses to replace a
workbook that has the sheets of others.
"""
