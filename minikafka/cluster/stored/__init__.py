"""A cluster with a `data` folder: opens the folder, starts from its files, and explains what they override."""
