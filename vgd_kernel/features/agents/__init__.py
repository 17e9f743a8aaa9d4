"""Other services and agents: the router (`routing`) and its protocols (`calling`)."""
