// What to do about nodes that take no part, in the words of the page's controls.

/** Return the actions that would bring these nodes back, joined by "or"; "" if no control can help. */
export function adviseOnNodes(model, ids) {
  const actions = ids.flatMap((id) => {
    const button = { down: "Restart", paused: "Resume" }[model.node(id)?.state];
    if (button !== undefined) return [`“${button}” on ${model.nodeName(id)}`];
    const isCut = model.networkFaults.some(({ name, a, b }) => name === "partition" && isBetweenNodes(id, a, b));
    return isCut ? ["“Heal links”"] : [];
  });
  return [...new Set(actions)].join(" or ");
}

function isBetweenNodes(id, a, b) {
  return (a.includes(id) && b.some(Number.isInteger)) || (b.includes(id) && a.some(Number.isInteger));
}

/** Return the sentence for a cluster without a controller; "" if it has one, or if no control can help. */
export function adviseOnQuorum(model) {
  const actions = model.quorumProblem?.includes("no majority") ? adviseOnNodes(model, model.voters) : "";
  return actions && `Under Cluster, click ${actions}.`;
}
