"""Creates the syntax tree of an expression by recursive descent. It checks the syntax only, and not names and values.

The grammar of conditions, filters and key conditions:

    condition   := condition OR condition | condition AND condition | NOT condition | ( condition )
                 | operand comparator operand | operand BETWEEN operand AND operand | operand IN ( operand, … )
                 | function
    operand     := function | path | :value | ( operand )
    function    := name ( operand, … )
    path        := name, then .name and [number]; parts of it may be in parentheses

NOT has a higher precedence than AND, and AND a higher one than OR. The grammars of updates and projections are below.
"""

from __future__ import annotations

from typing import Final

from elastickv.dynamodb_api.expressions import nodes
from elastickv.dynamodb_api.expressions.lexer import ExpressionError, Kind, Token, syntax_error, tokens_of

MAX_OPERATORS: Final = 300
MAX_OPTIONS: Final = 100
"""The largest number of operands of IN."""
MAX_STEPS: Final = 32
"""The largest number of steps of a document path."""
MAX_INDEX: Final = (1 << 31) - 1
_MAX_DEPTH: Final = 320
"""The limit for nested parentheses. A valid expression has fewer, because it has at most 300 operators."""

REDUNDANT: Final = "The expression has redundant parentheses;"
_COMPARATORS: Final = frozenset(("=", "<>", "<", "<=", ">", ">="))
_CONDITION_WORDS: Final = frozenset(("AND", "OR", "NOT", "BETWEEN", "IN"))
_UPDATE_WORDS: Final = frozenset(("SET", "REMOVE", "ADD", "DELETE"))
_PRECEDENCE: Final = {"OR": 1, "AND": 2}


class _Parser:
    """The common parts of all grammars."""

    keywords: frozenset[str] = frozenset()
    """Words that cannot be names in this grammar."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.tokens = tokens_of(text)
        self.at = 0
        self.depth = 0

    @property
    def token(self) -> Token:
        return self.tokens[self.at]

    def unexpected(self) -> ExpressionError:
        return syntax_error(self.text, self.tokens, self.at)

    def is_sign(self, sign: str) -> bool:
        token = self.tokens[self.at]
        return token.text == sign and token.kind is Kind.SIGN

    def take_sign(self, sign: str) -> bool:
        if self.is_sign(sign):
            self.at += 1
            return True
        return False

    def expect_sign(self, sign: str) -> None:
        if not self.take_sign(sign):
            raise self.unexpected()

    def expect_end(self) -> None:
        if self.token.kind is not Kind.END:
            raise self.unexpected()

    def keyword(self) -> str:
        """Return the present token in upper case if it is a keyword, otherwise ""."""
        token = self.tokens[self.at]
        if token.kind is Kind.NAME:
            upper = token.text.upper()
            if upper in self.keywords:
                return upper
        return ""

    def step(self) -> str:
        """Parse a name or placeholder in a path."""
        token = self.tokens[self.at]
        if token.kind is Kind.NAME_REF or (token.kind is Kind.NAME and not self.keyword()):
            self.at += 1
            return token.text
        raise self.unexpected()

    def path(self) -> nodes.Path:
        return self.rest_of_path([self.step()])

    def rest_of_path(self, steps: list[str | int]) -> nodes.Path:
        """Parse the steps of a path after the given ones."""
        while True:
            if self.take_sign("."):
                steps.append(self.step())
            elif self.is_sign("["):
                self.at += 1
                token = self.token
                if token.kind is not Kind.NUMBER:
                    raise self.unexpected()
                index = int(token.text) if len(token.text) <= 10 else MAX_INDEX + 1
                if index > MAX_INDEX:
                    raise ExpressionError(f"List index is not within the allowable range; index: [{token.text}]")
                self.at += 1
                self.expect_sign("]")
                steps.append(index)
            else:
                break
        if len(steps) > MAX_STEPS:
            raise ExpressionError(f"The document path has too many nesting elements; nesting levels: {len(steps)}")
        return nodes.Path(tuple(steps))

    def operand(self) -> nodes.Operand:
        """Parse a function, path or value, with or without parentheses."""
        token = self.token
        if token.kind is Kind.VALUE_REF:
            self.at += 1
            return nodes.ValueRef(token.text)
        if token.kind is Kind.NAME and not self.keyword() and self.tokens[self.at + 1].text == "(":
            return self.function()
        if not self.is_sign("("):
            return self.path()
        self.enter()
        inner = self.operand()
        self.expect_sign(")")
        self.depth -= 1
        return inner

    def function(self) -> nodes.Function:
        name = self.token.text
        self.at += 1
        self.enter(name)
        arguments = self.operands()
        self.expect_sign(")")
        self.depth -= 1
        return nodes.Function(name, arguments)

    def operands(self) -> tuple[nodes.Operand, ...]:
        found = [self.operand()]
        while self.take_sign(","):
            found.append(self.operand())
        return tuple(found)

    def enter(self, function: str = "") -> None:
        """Skip an opening parenthesis. `function` is the name before it, if there is one."""
        self.at += 1
        self.depth += 1
        if self.depth > _MAX_DEPTH:
            raise self.too_deep(function)

    def too_deep(self, function: str) -> ExpressionError:
        """Create the error for too many nested parentheses: a missing parenthesis, an invalid function, or redundant
        ones."""
        opening = sum(token.text == "(" for token in self.tokens)
        closing = sum(token.text == ")" for token in self.tokens)
        if opening != closing:
            self.at = len(self.tokens) - 1
            return self.unexpected()
        if function:
            return ExpressionError(f"Invalid function name; function: {function}")
        return ExpressionError(REDUNDANT)


class _ConditionParser(_Parser):
    keywords = _CONDITION_WORDS

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.operators = 0
        self.redundant = False

    def count(self) -> None:
        self.operators += 1
        if self.operators > MAX_OPERATORS:
            raise ExpressionError(f"The expression contains too many operators; operator count: {self.operators}")

    def tree(self) -> nodes.ConditionTree:
        node, _ = self.binary(1)
        condition = self.as_condition(node)
        self.expect_end()
        return nodes.ConditionTree(condition, self.redundant)

    def as_condition(self, node: nodes.Condition | nodes.Operand) -> nodes.Condition:
        """Return the node as a condition. A path or value without an operator after it is a syntax error."""
        if isinstance(node, nodes.Path | nodes.ValueRef | nodes.Arithmetic):
            raise self.unexpected()
        return node

    def binary(self, precedence: int) -> tuple[nodes.Condition | nodes.Operand, bool]:
        """Parse AND and OR with at least this precedence. Returns the condition, and whether it is in parentheses."""
        node, wrapped = self.unary()
        while True:
            operator = self.keyword()
            operator_precedence = _PRECEDENCE.get(operator, 0)
            if operator_precedence < precedence:
                return node, wrapped
            conditions = [self.as_condition(node)]
            while self.keyword() == operator:
                self.count()
                self.at += 1
                right, _ = self.binary(operator_precedence + 1)
                conditions.append(self.as_condition(right))
            node = nodes.And(tuple(conditions)) if operator == "AND" else nodes.Or(tuple(conditions))
            wrapped = False

    def unary(self) -> tuple[nodes.Condition | nodes.Operand, bool]:
        negations = 0
        while self.keyword() == "NOT":
            self.count()
            self.at += 1
            negations += 1
        wrapped = False
        node: nodes.Condition | nodes.Operand
        if self.is_sign("("):
            self.enter()
            node, inner_wrapped = self.binary(1)
            self.expect_sign(")")
            self.depth -= 1
            wrapped = True
            if inner_wrapped:
                self.redundant = True
            if isinstance(node, nodes.Path) and (self.is_sign(".") or self.is_sign("[")):
                node = self.rest_of_path(list(node.steps))
                wrapped = False
        else:
            node = self.operand()
        if isinstance(node, nodes.Path | nodes.ValueRef | nodes.Function):
            compared = self.comparison(node)
            if compared is not node:
                node, wrapped = compared, False
        if negations:
            node, wrapped = self.as_condition(node), False
            for _ in range(negations):
                node = nodes.Not(node)
        return node, wrapped

    def comparison(self, left: nodes.Operand) -> nodes.Condition | nodes.Operand:
        """Parse the operator and operands after `left`. Returns `left` when there is no operator."""
        token = self.token
        if token.kind is Kind.SIGN and token.text in _COMPARATORS:
            self.count()
            self.at += 1
            return nodes.Comparison(token.text, left, self.right_operand())
        operator = self.keyword()
        if operator == "BETWEEN":
            self.count()
            self.at += 1
            low = self.right_operand()
            if self.keyword() != "AND":
                raise self.unexpected()
            self.at += 1
            return nodes.Between(left, low, self.right_operand())
        if operator == "IN":
            self.count()
            self.at += 1
            if not self.is_sign("("):
                raise self.unexpected()
            self.at += 1
            options = self.operands()
            self.expect_sign(")")
            if len(options) > MAX_OPTIONS:
                raise ExpressionError(
                    f"The IN operator is provided with too many operands; number of operands: {len(options)}"
                )
            return nodes.In(left, options)
        return left

    def right_operand(self) -> nodes.Operand:
        """Parse the operand after an operator. Two pairs of parentheses around it are redundant."""
        if self.is_sign("(") and self.tokens[self.at + 1].text == "(":
            self.redundant = True
        operand = self.operand()
        if isinstance(operand, nodes.Path) and (self.is_sign(".") or self.is_sign("[")):
            return self.rest_of_path(list(operand.steps))
        return operand


class _UpdateParser(_Parser):
    """The grammar: SET path = value, …  REMOVE path, …  ADD path :value, …  DELETE path :value, …; a value is an
    operand, or two operands with + or - between them."""

    keywords = _UPDATE_WORDS

    def tree(self) -> nodes.Update:
        actions: list[nodes.Action] = []
        sections: list[str] = []
        while True:
            section = self.keyword()
            if not section:
                raise self.unexpected()
            sections.append(section)
            self.at += 1
            actions.append(self.action(section))
            while self.take_sign(","):
                actions.append(self.action(section))
            if self.token.kind is Kind.END:
                return nodes.Update(tuple(actions), tuple(sections))

    def action(self, section: str) -> nodes.Action:
        path = self.path()
        if section == "SET":
            self.expect_sign("=")
            return nodes.SetAction(path, self.set_value())
        if section == "REMOVE":
            return nodes.RemoveAction(path)
        token = self.token
        if token.kind is not Kind.VALUE_REF:
            raise self.unexpected()
        self.at += 1
        value = nodes.ValueRef(token.text)
        return nodes.AddAction(path, value) if section == "ADD" else nodes.DeleteAction(path, value)

    def set_value(self) -> nodes.Operand:
        left: nodes.Operand
        if self.is_sign("("):
            self.enter()
            left = self.set_value()
            self.expect_sign(")")
            self.depth -= 1
            if isinstance(left, nodes.Arithmetic):
                return left
        else:
            left = self.operand()
        for sign in "+-":
            if self.take_sign(sign):
                return nodes.Arithmetic(sign, left, self.operand())
        return left


class _ProjectionParser(_Parser):
    def tree(self) -> nodes.Projection:
        paths = [self.path()]
        while self.take_sign(","):
            paths.append(self.path())
        self.expect_end()
        return nodes.Projection(tuple(paths))


def parse_condition(text: str) -> nodes.ConditionTree:
    """Parse a condition. Raises ExpressionError, whose message does not contain the name of the parameter."""
    return _ConditionParser(text).tree()


def parse_update(text: str) -> nodes.Update:
    return _UpdateParser(text).tree()


def parse_projection(text: str) -> nodes.Projection:
    return _ProjectionParser(text).tree()
