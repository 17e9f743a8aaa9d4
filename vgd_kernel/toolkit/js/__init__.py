"""JavaScript's rules for values and text, and the libraries that Node-RED flows rely on.

Flows compare and display the results and error messages of V8, JSONata, mustache.js, moment.js
and js-yaml, so these modules reproduce them exactly.
"""
