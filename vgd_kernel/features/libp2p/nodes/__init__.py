"""The libp2p nodes: peer, in, out, publish, subscribe and dht."""
