// A button that opens a menu of actions.

import { h } from "./dom.js";

/** Return a button and its menu. The browser closes the menu on Escape or a click outside. */
export function makeMenu(attributes, ...items) {
  const menu = h("div", { class: "menu", popover: "auto", click: () => menu.hidePopover() }, ...items);
  const button = h("button", { type: "button", ...attributes }, "More ▾");
  button.popoverTargetElement = menu;
  menu.addEventListener("beforetoggle", () => {
    const { top, right, bottom } = button.getBoundingClientRect();
    const opensUp = top > innerHeight / 2;
    menu.style.setProperty("top", `${scrollY + (opensUp ? top : bottom)}px`);
    menu.style.setProperty("left", `${right}px`);
    menu.style.setProperty("translate", opensUp ? "-100% -100%" : "-100% 0");
  });
  return [button, menu];
}
