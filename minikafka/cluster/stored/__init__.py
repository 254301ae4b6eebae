"""A cluster with a `data` folder: opens the folder, starts from its files, and applies its settings or explains why not."""
