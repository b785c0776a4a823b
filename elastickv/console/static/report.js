// The report of a drill is a document of its own, which ends with the session that has opened it.

import {notice} from "./session.js";

notice(document.querySelector("script[data-stamp]").dataset.stamp);
