"""Types of ordinary scikit-learn pipelines that skops does not list, and that need no ``--trust``.

They describe data, hold settings or compute on arrays through NumPy. Trees (``Tree``,
``TreePredictor``, ``KDTree``) are not among them: compiled code follows their indices unchecked.
"""

_NAMES = {
    "numpy": "dtype floating integer number",
    "sklearn.calibration": "_CalibratedClassifier _SigmoidCalibration",
    "sklearn.compose._column_transformer": "make_column_selector",
    "sklearn.feature_selection._univariate_selection": "chi2 f_classif f_regression",
    "sklearn.metrics._classification": "accuracy_score f1_score precision_score recall_score",
    "sklearn.metrics._ranking": "roc_auc_score",
    "sklearn.metrics._regression": "mean_absolute_error mean_squared_error r2_score",
    "sklearn.metrics._scorer": "_PassthroughScorer _Scorer",
    "sklearn.model_selection._split": "KFold StratifiedKFold TimeSeriesSplit",
    "sklearn.neural_network._stochastic_optimizers": "AdamOptimizer SGDOptimizer",
    "sklearn.utils._metadata_requests": "MetadataRequest MethodMetadataRequest",
}

DATA_TYPES = frozenset(
    f"{module}.{name}" for module, names in _NAMES.items() for name in names.split()
)
