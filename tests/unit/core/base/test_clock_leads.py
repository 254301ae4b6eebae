"""How far the clock was advanced when a record was written."""

from uuid import UUID

from minikafka.core.base.clock_leads import ClockLeads

ORDERS = UUID(int=1)


def test_record_at_a_reused_offset_gets_the_lead_of_its_own_write():
    leads = ClockLeads()
    for offset, lead_ms in [(2, 10), (3, 10), (5, 20), (4, 20)]:
        leads.on_append(ORDERS, 0, offset, lead_ms)
    assert [leads.at(ORDERS, 0, offset) for offset in range(7)] == [0, 0, 10, 10, 20, 20, 20]
    assert leads.at(ORDERS, 1, 6) == 0
