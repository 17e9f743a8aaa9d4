"""Peers of libp2p networks: js-libp2p itself, in a Node.js process for each peer."""
