"""The parts of an xlsx file that `sheets` edits when it changes an existing workbook.

`package` has the archive and its styles, and `notes` what earlier writes have left in its comment.
`own_sheets` refuses to replace a workbook that has the sheets of others.
`templates` puts a table into a formatted sheet, and `ranges` fits the ranges over it to its rows.
`stale_results` removes the results that a change has outdated, by following the `references` of
formulas.
"""
