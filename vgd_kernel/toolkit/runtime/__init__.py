"""The parts of a run that nodes use besides `Context`: folders, stores, hooks and circuits."""
