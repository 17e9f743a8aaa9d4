"""The operator, which runs each ``VisualGridDevflow`` of a namespace on dedicated pods.

A resource becomes a deployment on the platform's server, a StatefulSet of workers with a Service,
and a Secret with a certificate for each pod. The operator is stateless: every pass (`reconciler`)
compares the resource with Kubernetes and the server, so it may be killed at any moment.

`spec`, `document`, `scaling`, `manifests`, `identities` and `status` decide without I/O. `watcher`
(kopf), `sources`, `fetcher`, `platform` and `migration` do the I/O.
"""
