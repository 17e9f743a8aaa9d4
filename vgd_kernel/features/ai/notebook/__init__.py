"""The notebook API for chats and LangGraph graphs."""
