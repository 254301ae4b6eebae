// The table of transactional ids.

import * as api from "./api.js";
import { duration, showLine, showTable } from "./dom.js";
import { countText } from "./groups.js";
import { Refresher } from "./refresher.js";
import { errorText } from "./notices.js";

const HEADS = ["Transactional id", "State", "Since", "Timeout", "Producer", "Coordinator", "Partitions"];

export class Transactions {
  #refresher = new Refresher(() => this.#load(), (error) => {
    showLine("transactions-about", errorText(error), true);
    showTable("transactions", HEADS, []);
  });

  refresh() {
    this.#refresher.refresh();
  }

  async #load() {
    const { transactions, problem } = await api.get("v1/transactions");
    showLine("transactions-about", countText(transactions.length, "transactional id", problem));
    showTable("transactions", HEADS, transactions.map(row));
  }
}

function row(transaction) {
  const began = transaction.start_time_ms;
  return [
    transaction.transactional_id,
    transaction.state,
    began === null || transaction.state !== "Ongoing" ? "–" : duration(Date.now() - began),
    duration(transaction.timeout_ms),
    `${transaction.producer_id}, epoch ${transaction.producer_epoch}`,
    `broker ${transaction.coordinator}`,
    transaction.partitions.map((topic) => `${topic.topic}: ${topic.partitions.join(", ")}`).join("; ") || "none",
  ];
}
