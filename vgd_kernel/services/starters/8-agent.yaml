title: Agent
summary: A language model answers in the chat, and looks up facts with a tool that is a flow.
icon: robot
panel: chat
needs: "Needs a chat model: Ollama on this machine, or an OpenAI or Anthropic API key."
extra: ai
modules: [langchain, langchain_openai]
datasets: [gapminder]
nodes:
  - id: note
    type: comment
    name: An agent with a tool
    info: |
      The agent needs a chat model. It uses Ollama with `qwen3:4b`. To change that,
      double-click *agent* and edit its model. Then ask: *How many people lived in Chile in 2007?*

      The second row is its tool, which *try the tool* calls without a model.
    x: 360
    y: 70
    vgd: {note: {w: 580, h: 140}}
  - {id: model, type: chat model, provider: ollama, model: "qwen3:4b"}
  - {id: question, type: chat in, name: question, greeting: Ask about a country's population., x: 130, y: 210, wires: [[agent]]}
  - id: agent
    type: agent
    name: agent
    model: model
    system: Answer questions about countries. Look up every figure with your tool.
    tools: [tool]
    x: 280
    y: 210
    wires: [[reply]]
  - {id: reply, type: chat out, name: reply, x: 420, y: 210}
  - id: tool
    type: tool
    name: country_facts
    description: Get the population and the life expectancy of a country, from 1952 to 2007.
    parameters: [{name: country, type: string, choices: "", description: "", required: true}]
    effect: reads
    x: 150
    y: 310
    wires: [[look-up]]
  - {id: direct, type: link in, x: 170, y: 370, wires: [[look-up]]}
  - id: look-up
    type: python
    name: look up
    code: |
      import pandas as pd

      TABLE = pd.read_csv("starter-data/gapminder.csv")


      def handle(msg):
          rows = TABLE[TABLE["country"].str.casefold() == msg["payload"]["country"].casefold()]
          facts = rows[["year", "pop", "lifeExp"]].to_dict("records")
          return {**msg, "payload": facts or "There is no such country in the table."}
    x: 340
    y: 310
    wires: [[return]]
  - {id: return, type: link out, mode: return, x: 510, y: 310}
  - {id: try, type: inject, name: try the tool, once: true, payload: '{"country": "Chile"}', payloadType: json, x: 140, y: 440, wires: [[call]]}
  - {id: call, type: link call, name: call, links: [direct], x: 300, y: 440, wires: [[facts]]}
  - {id: facts, type: debug, name: facts, x: 440, y: 440}
