"""VGD in a notebook: `Flow`, its canvas, live runs and magics.

Importing any module here needs no Jupyter until something is displayed. Nothing here imports a
feature. A feature plugs in with these optional modules in its own ``notebook`` package:

- ``flow_methods``: a subclass of `BaseFlow`, whose methods become those of `Flow`.
- ``run_methods``: a subclass of `BaseRun`, for `LiveRun` and `Deployment`.
- ``deployment_methods``, ``job_methods``: a subclass of `BaseDeployment` or `BaseJob`.
- ``commands``: a subclass of `Commands`, for the magic ``%vgd``.
- ``canvas``: ``attach(backend)``, which adds handlers for canvas requests.

These modules are imported together with the class that they extend, so they import heavy parts
inside their methods. Names such as ``vgd.jobs`` are declared in `Feature.public`.
"""
