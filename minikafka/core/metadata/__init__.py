"""The cluster's metadata: its records, the resulting image, and the controller."""
