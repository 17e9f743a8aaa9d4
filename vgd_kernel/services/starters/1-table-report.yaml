title: Table report
summary: Read a CSV, filter and summarize it, and create a report that you can schedule.
icon: table
extra: tables
modules: [pyarrow, markdown_it]
datasets: [tips]
nodes:
  - id: note
    type: comment
    name: A report from a CSV file
    info: |
      - Click **Open report** below the last node to view the report.
      - Double-click a node to edit it with a live preview of the table.
      - To use your own data, choose a different file in *bills*.
      - Click **Schedule** in the toolbar to create a job. Each run saves its report.
    x: 330
    y: 70
    vgd: {note: {w: 520, h: 130}}
  - {id: bills, type: read table, name: bills, path: starter-data/tips.csv, x: 130, y: 200, wires: [[groups]]}
  - id: groups
    type: filter rows
    name: two or more guests
    rules: [{column: size, test: ">=", value: "2", value2: "", values: []}]
    x: 300
    y: 200
    wires: [[share]]
  - id: share
    type: add column
    name: tip percentage
    column: percent
    mode: expression
    expression: round(tip / total_bill * 100, 1)
    x: 490
    y: 200
    wires: [[days]]
  - id: days
    type: group rows
    name: by day
    by: [day]
    summaries:
      - {column: total_bill, function: sum, name: revenue}
      - {column: percent, function: median, name: median_tip_percent}
      - {column: "", function: count, name: bills}
    x: 650
    y: 200
    wires: [[revenue, report]]
  - id: revenue
    type: plot
    name: revenue
    kind: bar
    xColumn: day
    yColumns: revenue
    title: Revenue by day
    x: 790
    y: 270
    wires: [[report]]
  - {id: report, type: report, name: tips, title: Revenue and tips, x: 1010, y: 200}
