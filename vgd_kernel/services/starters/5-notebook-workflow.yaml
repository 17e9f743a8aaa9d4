title: Notebook workflow
summary: One notebook finds the best stock, and passes its name and a file to the next one.
icon: notebook
panel: debug
datasets: [stocks]
notebooks:
  best_stock.ipynb:
    - |
      # The best stock

      The first step of the workflow. Values recorded with `result` are passed to the next step.
    - weeks = 52
    - |
      import pandas as pd

      from vgd_kernel import output, result

      prices = pd.read_csv("stocks.csv", index_col="date").tail(weeks)
      growth = prices.iloc[-1] / prices.iloc[0] - 1
      prices[growth.idxmax()].to_csv(output("best_stock.csv"))
      result("company", growth.idxmax())
      result("prices_file", str(output("best_stock.csv")))
      growth
  weekly_moves.ipynb:
    - |
      # Weekly returns

      The second step. Both parameters come from the previous step.
    - |
      company = "GOOG"
      prices_file = "stocks.csv"
    - |
      import pandas as pd

      from vgd_kernel import result

      moves = pd.read_csv(prices_file, index_col="date")[company].pct_change()
      result("company", company)
      result("best_week", moves.idxmax())
      moves.describe()
nodes:
  - id: note
    type: comment
    name: A notebook workflow
    info: |
      The notebooks are in the folder `starter-data`. Each runs in its own process, and its results
      become the parameters of the next. Click **Run** to run them now, or **Schedule** for a job.
    x: 350
    y: 70
    vgd: {note: {w: 560, h: 110}}
  - {id: best, type: notebook, name: best stock, notebook: starter-data/best_stock.ipynb, x: 150, y: 200, wires: [[moves]]}
  - {id: moves, type: notebook, name: weekly moves, notebook: starter-data/weekly_moves.ipynb, x: 370, y: 200, wires: [[results]]}
  - {id: results, type: debug, name: results, x: 570, y: 200}
