"""The operator: keeps each ``VisualGridDevflow`` of a namespace running on pods of its own.

A resource becomes a deployment on the platform's server, a StatefulSet of workers with a Service,
and a Secret with a certificate for each pod. The operator stores nothing: every pass (`reconciler`)
compares the resource with what Kubernetes and the server hold, so it may die at any moment.

`spec`, `document`, `scaling`, `steering`, `manifests`, `identities` and `status` decide and are
pure. `watching` (kopf), `objects`, `sources`, `fetching`, `platform` and `deploying` do the I/O.
"""
