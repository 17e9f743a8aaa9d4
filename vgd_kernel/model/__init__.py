"""The data model and plugin API of VGD. It opens no connection and starts no process.

Node authors import everything they need from this package:

    from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive

The top-level modules define that API. The subpackages hold documents, their checks and revisions,
and the catalog of node types. The libraries that nodes use are in `vgd_kernel.toolkit`.
"""

from typing import TYPE_CHECKING

from vgd_kernel._lazy_names import export_lazily

if TYPE_CHECKING:
    from vgd_kernel.model.catalog.labels import Label
    from vgd_kernel.model.catalog.port_types import ByField
    from vgd_kernel.model.catalog.summaries import Phrase, Rows
    from vgd_kernel.model.context import Context, ContextStore, Emitted, Scope, Send, Timer
    from vgd_kernel.model.flow import Change, Entry, FlowDocument
    from vgd_kernel.model.function_node import function_node
    from vgd_kernel.model.message import UNDEFINED, Message, clone, clone_value
    from vgd_kernel.model.node import (
        Node,
        NodeSpec,
        OutputsFrom,
        Receive,
        RunIn,
        code_field,
        config_field,
        hidden_field,
        nodes_field,
        run_in_field,
        text_field,
        typed_field,
    )
    from vgd_kernel.model.registry import Registry, installed

export_lazily(
    __name__,
    {
        "catalog.labels": "Label",
        "catalog.port_types": "ByField",
        "catalog.summaries": "Phrase Rows",
        "context": "Context ContextStore Emitted Scope Send Timer",
        "flow": "Change Entry FlowDocument",
        "function_node": "function_node",
        "message": "UNDEFINED Message clone clone_value",
        "node": "Node NodeSpec OutputsFrom Receive RunIn code_field config_field hidden_field "
        "nodes_field run_in_field text_field typed_field",
        "registry": "Registry installed",
    },
)

__all__ = (
    "UNDEFINED",
    "ByField",
    "Change",
    "Context",
    "ContextStore",
    "Emitted",
    "Entry",
    "FlowDocument",
    "Label",
    "Message",
    "Node",
    "NodeSpec",
    "OutputsFrom",
    "Phrase",
    "Receive",
    "Registry",
    "Rows",
    "RunIn",
    "Scope",
    "Send",
    "Timer",
    "clone",
    "clone_value",
    "code_field",
    "config_field",
    "function_node",
    "hidden_field",
    "installed",
    "nodes_field",
    "run_in_field",
    "text_field",
    "typed_field",
)
