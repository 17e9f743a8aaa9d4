"""What every process reports about itself: its log, its metrics, and the port that serves them."""
