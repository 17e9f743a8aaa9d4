title: Sensor with an alarm
summary: Readings stream to a live page, and an out-of-range value raises an alarm.
icon: gauge
panel: debug
extra: tables
modules: [pyarrow, markdown_it]
datasets: [experiment]
nodes:
  - id: note
    type: comment
    name: From a sensor to a live page with an alarm
    info: |
      Click **Open page** in the toolbar to watch the readings.
      The first row replays five recorded readings per second. For a real sensor, replace it with an
      **mqtt in** node. To change the limits, edit *within limits?*
    x: 330
    y: 60
    vgd: {note: {w: 520, h: 100}}
  - {id: play, type: inject, name: play, once: true, repeat: "20", x: 120, y: 160, wires: [[recording]]}
  - {id: recording, type: read table, name: recording, path: starter-data/experiment.csv, x: 290, y: 160, wires: [[rows]]}
  - {id: rows, type: dataframe, name: rows, mode: rows, x: 440, y: 160, wires: [[each]]}
  - {id: each, type: split, name: each, x: 570, y: 160, wires: [[pace]]}
  - {id: pace, type: delay, name: 5 per second, pauseType: rate, rate: "5", x: 140, y: 270, wires: [[reading]]}
  - id: reading
    type: change
    name: reading
    rules: [{t: set, p: payload, pt: msg, to: "$round(payload.experiment_1, 1)", tot: jsonata}]
    x: 310
    y: 270
    wires: [[chart, limits, page]]
  - {id: chart, type: plot, name: last 50, yColumns: reading, window: 50, x: 480, y: 270, wires: [[page]]}
  - {id: limits, type: anomaly, name: "within limits?", lower: 80, upper: 115, x: 150, y: 480, wires: [[], [text]]}
  - id: text
    type: template
    name: last alarm
    template: "Alarm: {{payload}} is {{anomaly.reason}} the limit"
    x: 320
    y: 490
    wires: [[alarm, page]]
  - {id: alarm, type: debug, name: alarm, tostatus: true, x: 490, y: 540}
  - {id: page, type: report, name: live page, title: Sensor, url: /sensor, x: 790, y: 490}
