"""Database tables for jobs, runs, approvals, trigger state and pending notifications."""
