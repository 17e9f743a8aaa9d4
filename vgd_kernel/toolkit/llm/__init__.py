"""Building blocks of language model nodes: tools, schemas, streamed answers and approvals."""
