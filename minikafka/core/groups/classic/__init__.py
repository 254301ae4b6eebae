"""Handles the requests of the classic protocol: JoinGroup, SyncGroup, Heartbeat, and LeaveGroup."""
