"""Platform services around the engine: sandboxes, networking, storage, secrets and more."""
