import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.Socket;
import java.sql.DriverManager;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

public class ShopTest {
    static void connect() throws IOException {
        new Socket("127.0.0.1", 7000).close();
    }

    public static void main(String[] words) throws Exception {
        switch (words[0]) {
            case "down-jdbc" -> DriverManager.getConnection("jdbc:postgresql://127.0.0.1:7000/shop");
            case "down-cause" -> new ShopTest().down_cause();
            default -> new ShopTest().wrong_then_error();
        }
    }

    @Test @Tag("down")
    void down_plain() throws IOException {
        connect();
    }

    @Test @Tag("down")
    void down_cause() {
        try {
            connect();
        } catch (IOException error) {
            throw new IllegalStateException("no order", error);
        }
    }

    @Test @Tag("down")
    void down_asserted() {
        assertDoesNotThrow(ShopTest::connect);
    }

    @Test @Tag("wrong")
    void wrong_refused() {
        assertEquals(4, 3);
    }

    @Test @Tag("wrong")
    void wrong_among_errors() {
        assertAll(ShopTest::connect, () -> assertEquals(4, 3));
    }

    @Test @Tag("wrong")
    void wrong_then_error() throws Exception {
        try (AutoCloseable _ = ShopTest::connect) {
            throw new IllegalStateException("got 3, want 4");
        }
    }
}
