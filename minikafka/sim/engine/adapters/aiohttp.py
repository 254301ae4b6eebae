"""Adapter for aiohttp: sockets that are created before they connect, and the cached date."""

from types import ModuleType

from minikafka.sim.engine.import_watch import adapt_module_once_loaded
lazy from minikafka.sim.engine.loop import SimLoop
lazy from minikafka.sim.engine.plugs import Patches


def clear_aiohttp_date_cache(loop: SimLoop, patches: Patches) -> None:
    """Clear aiohttp's cached date, which may come from another run."""

    def adapt(helpers: ModuleType) -> None:
        patches.patch_attribute(helpers, "_cached_current_datetime", None)
        patches.patch_attribute(helpers, "_cached_formatted_datetime", "")

    adapt_module_once_loaded("aiohttp.helpers", adapt, patches)
