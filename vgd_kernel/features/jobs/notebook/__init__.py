"""The notebook API for jobs: scheduling, runs, results, and export to Airflow and Argo."""
