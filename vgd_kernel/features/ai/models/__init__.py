"""Language models, through LangChain: providers, retries, cache, prices and budgets."""
