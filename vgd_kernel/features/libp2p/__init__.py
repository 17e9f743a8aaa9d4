"""Peers of libp2p networks: js-libp2p itself, in a Node.js process for each peer."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("community",))
