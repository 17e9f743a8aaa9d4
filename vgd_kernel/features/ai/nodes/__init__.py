"""Nodes that ask models: chats, agents and their tools, graphs."""
