title: Dashboard
summary: A live page of charts and a table that refreshes whenever its data file changes.
icon: chart
extra: tables
modules: [pyarrow, markdown_it]
datasets: [gapminder]
nodes:
  - id: note
    type: comment
    name: A dashboard that refreshes automatically
    info: |
      - Click **Open page** in the toolbar to view the dashboard.
      - Edit and save `starter-data/gapminder.csv` to see it refresh.
      - **Deploy** keeps it running when you close this tab.
      - For sliders and buttons, add the package `@flowfuse/node-red-dashboard`.
    x: 360
    y: 60
    vgd: {note: {w: 580, h: 130}}
  - {id: start, type: inject, name: on startup, once: true, x: 140, y: 350, wires: [[countries]]}
  - {id: change, type: watch, name: on change, files: starter-data/gapminder.csv, x: 140, y: 430, wires: [[countries]]}
  - {id: countries, type: read table, name: countries, path: starter-data/gapminder.csv, x: 340, y: 390, wires: [[latest]]}
  - id: latest
    type: filter rows
    name: in 2007
    rules: [{column: year, test: "==", value: "2007", value2: "", values: []}]
    x: 500
    y: 390
    wires: [[map, wealth, continents]]
  - {id: map, type: plot, name: map, kind: map, region: iso_alpha, value: lifeExp, title: Life expectancy, x: 660, y: 190, wires: [[page]]}
  - id: wealth
    type: plot
    name: wealth
    kind: scatter
    xColumn: gdpPercap
    yColumns: lifeExp
    color: continent
    title: Income and life expectancy
    x: 660
    y: 390
    wires: [[page]]
  - id: continents
    type: group rows
    name: continents
    by: [continent]
    summaries:
      - {column: pop, function: sum, name: population}
      - {column: lifeExp, function: median, name: median_life_expectancy}
    x: 680
    y: 600
    wires: [[page]]
  - {id: page, type: report, name: dashboard, title: The world in 2007, url: /world, x: 940, y: 390}
