"""Compiles flow documents into plans, and analyzes them. Nothing here starts a node.

- `compile`: the plan. `environment`: its environment variables. `differences`: what a deployment
  restarts.
- `switch_shortcuts`, `compile.Readers`: which shortcuts are safe. `islands`: which tabs run in
  Node-RED.
"""
