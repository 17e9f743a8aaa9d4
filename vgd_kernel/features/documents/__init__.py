"""Documents: nodes that load, chunk, embed and retrieve them, and answer from them.

In a vector store, a plain SQLite table is the source of truth. The vec0 table, the full-text index
and the faiss file beside it are derived from that table. Retrieved text marks its message and its
session as untrusted; after that, an agent's tool that changes something needs a person's approval.

- `model`: documents in messages, and the interfaces that nodes see.
- `reading`: files and web pages as text, starting at `reading.reader`. The encoding is guessed
  by `vgd_kernel.system.encodings`, as for *read table*.
- `vectors`: the store (`vectors.store`), search by vector (`vectors.nearest`) and by words
  (`vectors.keyword_search`), and the local embedding and reranking models (`vectors.encoders`).
- `attachments`: reads a document that is attached to a chat.
- `table_scores`: scores a table of answers, for *evaluate*.
- `notebook`: the same store as a Python object.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("ai", "tables"),
    exports=("model", "vectors.encoders"),
    public=("notebook:VectorStore",),
    libraries=("faiss", "pypdfium2", "tokenizers"),
    implements=("AttachmentReader", "Embedders"),
)
