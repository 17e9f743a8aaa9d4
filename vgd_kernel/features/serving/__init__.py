"""Trained models: a registry of versions, and what runs them for flows and over HTTP.

A *row* is one case to predict: a list of numbers, an object of features, a text. Every kind of
model is a function from a list of rows to named outputs with one value for each row, all plain
data. So rows of many requests make one batch (`batching`), and a batch can go to a thread, a
sandbox or a Dask worker alike (`replicas`).
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("ai", "documents"), public=("notebook:ModelRegistry",))
