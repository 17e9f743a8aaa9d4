"""The restricted Node.js sidecar for function nodes that use modules."""
